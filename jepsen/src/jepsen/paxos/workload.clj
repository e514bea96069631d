(ns jepsen.paxos.workload
  "Clients that append distinct integers and read the list."
  (:require [jepsen.client :as client]
            [jepsen.generator :as gen]
            [jepsen.paxos.api :as api]
            [jepsen.paxos.list :as list]))

(def recovery-limit
  "The seconds in which a node must answer a read after the last fault has ended."
  30)

(def timeout
  "How long a server waits for a majority: longer than an election."
  "1s")

;; All clients share `highest`, an atom with the highest index that was acknowledged.
(defrecord Client [highest node]
  client/Client
  (open! [this _ node] (assoc this :node node))

  (setup! [this _] this)

  (invoke! [_ test op]
    (let [node       (:node op node)
          address    (api/address test node)
          completion (case (:f op)
                       :append     (api/append! address timeout (:element (:value op)))
                       :read       (api/read! address timeout (list/read-start @highest))
                       :final-read (api/read! address timeout 0))]
      (some->> completion :value :index (swap! highest max))
      (merge op completion {:node node})))

  (teardown! [_ _] nil)

  (close! [_ _] nil))

(defn client []
  (Client. (atom 0) nil))

(defn generator
  "Generates appends and reads in equal shares. The clients of the second node only read: at a leader that
  is cut off, reads wait behind any append, and so could never be stale."
  [{:keys [nodes rate]}]
  (let [appends  (map (fn [element] {:f :append, :value {:element element}}) (range))
        appends? (fn [thread] (and (integer? thread) (not= 1 (mod thread (count nodes)))))
        paced    (partial gen/stagger (/ 2 rate))]
    (gen/any (paced (repeat {:f :read}))
             (gen/on-threads appends? (paced appends)))))

(defn final-generator
  "Reads the whole list from each node in turn."
  [nodes]
  (gen/on-threads #{0} (for [node nodes]
                         (->> (repeat {:f :final-read, :node node})
                              (gen/delay 1/2)
                              gen/until-ok
                              (gen/time-limit recovery-limit)))))
