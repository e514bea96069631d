; Checks the histories of `paxos torture` with Jepsen's own checkers. Load it into a Clojure REPL
; that has `jepsen` as a dependency:
;
;   (load-file "internal/lab/history/check.clj")
;   (check-register "run/elle.edn")     ; --workload register
;   (check-kv "run/history.edn")        ; --workload kv
;
; Both return a map whose :valid? is the verdict.
(require '[clojure.edn :as edn] '[clojure.java.io :as io]
         '[elle.rw-register :as rw-register] '[jepsen.history :as h]
         '[jepsen.checker :as checker] '[jepsen.independent :as independent] '[knossos.model :as model])

(defn operations [file]
  (with-open [r (java.io.PushbackReader. (io/reader file))]
    (vec (take-while some? (repeatedly #(edn/read {:eof nil} r))))))

; Without :linearizable-keys?, Elle misses stale reads.
(defn check-register [file]
  (rw-register/check {:consistency-models [:strict-serializable], :linearizable-keys? true}
                     (h/history (operations file))))

; EDN has no notation for the pairs of jepsen.independent, so each [key value] is converted.
(defn keyed [op]
  (if (integer? (:process op))
    (update op :value (fn [[k v]] (independent/tuple k v)))
    op))

(defn check-kv [file]
  (checker/check (independent/checker (checker/linearizable {:model (model/cas-register :absent)}))
                 {:name "paxos", :start-time 0}
                 (h/history (map keyed (operations file)))
                 {}))
