(ns jepsen.paxos.checker-test
  "Knossos and Elle must each find each anomaly alone. Needs Jepsen."
  (:require [clojure.test :refer [are deftest is]]
            [jepsen.checker :refer [check]]
            [jepsen.history :as h]
            [jepsen.paxos.checker :as checker]))

(defn append
  "Returns the completion of an append. An acknowledged element is its own index."
  ([element] {:type :ok, :f :append, :value {:element element, :index element}})
  ([type element] {:type type, :f :append, :value {:element element}}))

(defn read-of [from to]
  {:type :ok, :f :read, :value {:from from, :elements (vec (range from to))}})

(defn results
  "Checks a history without concurrency: 49 appends, the completions, and a final read of a length."
  [completions length]
  (let [ops (mapcat (fn [process op]
                      [{:process process, :type :invoke, :f (:f op), :value (not-empty (select-keys (:value op) [:element]))}
                       (assoc op :process process :node "n1")])
                    (range)
                    (concat (map append (range 49)) completions [(assoc (read-of 0 length) :f :final-read)]))]
    (check checker/linearizable-list
           {:name "checker-test", :start-time 0, :nodes ["n1"], :concurrency 1}
           (h/history (map #(assoc %1 :time %2) ops (range)))
           {})))

(defn verdicts [completions length]
  (map :valid? ((juxt :knossos :elle identity) (results completions length))))

(deftest correct-histories-are-valid
  (are [completions length] (= [true true true] (verdicts completions length))
    [(append 49) (read-of 0 50) (append 50) (read-of 50 51)] 51
    [(append :info 49) (read-of 0 49) (append 50)]           51
    [(append :info 50) (append 49)]                          51
    [(append :info 70) (append :fail 71) (append 49)]        50
    [{:type :info, :f :read} {:type :fail, :f :read}]        49))

(deftest anomalies-are-invalid
  (are [completions length] (= [false false false] (verdicts completions length))
    ;; stale reads
    [(read-of 0 48)]                                  49
    [(append 49) (append 50) (read-of 0 50)]          51
    [(append 49) (append 50) (read-of 50 50)]         51
    [(append :info 49) (read-of 0 50) (read-of 0 49)] 50
    ;; a read from the future
    [(read-of 0 50) (append :info 49)]                50
    ;; a lost append, and a refused one that took effect
    [(append 49)]                                     49
    [(append :fail 49)]                               50
    ;; appends out of order, at the border of two segments
    [(append 50) (append 49)]                         51))

(deftest a-long-run-is-left-to-elle
  (with-redefs [checker/knossos-limits {:operations 10, :clients 10}]
    (is (= [nil true true] (verdicts [] 49)))
    (is (= [nil false false] (verdicts [(read-of 0 48)] 49)))))
