(ns jepsen.paxos.checker
  "Hands the history to Knossos and Elle."
  (:require [jepsen.checker :as checker]
            [jepsen.history :as h]
            [jepsen.paxos.db :as db]
            [jepsen.paxos.list :as list]
            [jepsen.tests.cycle.append :as append]
            [knossos.model :as model])
  (:import (knossos.model Model)))

(def knossos-limits
  "The time and memory of Knossos grow with the square of the operations, and exponentially with the clients."
  {:operations 30000, :clients 20})

(defrecord ListModel [elements]
  Model
  (step [this op]
    (if-let [elements' (list/step elements (:f op) (:value op))]
      (ListModel. elements')
      ;; Knossos first tries to enumerate all states, errors included, and stops at 1,024. Naming the
      ;; index makes it stop at once, instead of after minutes.
      (model/inconsistent (str (:f op) " at " (some (partial get (:value op)) [:index :from]) " does not fit " this))))

  Object
  (toString [_] (str (count elements) " elements")))

(defn- without-unanswered-reads
  "Drops the reads without a result, which Knossos would try again at every step."
  [history]
  (filter #(or (= :append (:f %))
               (h/ok? (if (h/invoke? %) (h/completion history %) %)))
          history))

(defn- check-with-knossos [test ops opts]
  (cond
    (< (:clients knossos-limits) (:concurrency test))               {:skipped :too-many-clients}
    (< (:operations knossos-limits) (count (filter h/invoke? ops))) {:skipped :too-many-operations}
    ;; A correct list could have gaps that no known append fills.
    (empty? (list/final-reads ops))                                 {:skipped :no-final-read}
    :else (-> (checker/linearizable {:model (ListModel. []), :algorithm :wgl})
              (checker/check-safe test (h/history ops) opts)
              ;; The rest repeats the whole list many times.
              (select-keys [:valid? :op :previous-ok :cause :error]))))

(defn- check-with-elle [test ops opts]
  (let [history (h/history (map list/transaction ops))]
    ;; A history builds its indexes at the first look-up. If that comes from Elle's own threads, they
    ;; can deadlock on a machine with two cores.
    (some->> (first history) (h/completion history))
    (checker/check-safe (append/checker {:consistency-models [:strong-serializable]}) test history opts)))

(def linearizable-list
  "Checks the final reads, and the whole history with Elle and, within its limits, with Knossos."
  (reify checker/Checker
    (check [_ test history opts]
      (let [client-ops (h/client-ops history)
            ops        (list/with-indexes (without-unanswered-reads client-ops))
            results    {:final-reads (list/check-final-reads (:nodes test) client-ops)
                        :elle        (check-with-elle test ops opts)
                        :knossos     (check-with-knossos test ops opts)}]
        (assoc results :valid? (checker/merge-valid (keep :valid? (vals results))))))))

(def no-exceptions
  "An exception is an error of the test itself, such as a fault that could not be injected."
  (reify checker/Checker
    (check [_ test history opts]
      (let [result (checker/check (checker/unhandled-exceptions) test history opts)]
        (cond-> result
          (:exceptions result) (assoc :valid? :unknown))))))

(defn checker
  "Returns all checks of a run. `faults` describes the nemesis for the plots."
  [faults]
  (checker/compose {:list       linearizable-list
                    ;; Invalid unless each kind of operation has succeeded.
                    :stats      (checker/stats)
                    :crashes    (checker/log-file-pattern #"^panic:|^fatal error:|exiting on error|caused a panic"
                                                          db/log-name)
                    :exceptions no-exceptions
                    :plots      (checker/perf {:nemeses faults})}))
