(ns jepsen.paxos.list
  "What a history says about the list. Loads without Jepsen.

  An :append has the value {:element 7}, and an :index once that is known. A :read or :final-read
  that succeeded has the value {:from 100, :elements [...]}, which reaches to the end of the list.")

(def segment-length
  "Reads begin at a multiple of this length, and each such segment is one key for Elle."
  50)

(defn read-start
  "Returns where to read a list that is known to have an element at `index`. If each read returned the
  whole list, the history would grow with the square of the time."
  [index]
  (* segment-length (max 0 (dec (quot index segment-length)))))

(defn- ok? [op] (= :ok (:type op)))

(defn- append? [op] (= :append (:f op)))

(def ^:private placements
  "A transducer from operations to the pairs [element index] that the successful ones report."
  (comp (filter ok?)
        (mapcat (fn [{{:keys [element index from elements]} :value, :as op}]
                  (if (append? op)
                    [[element index]]
                    (map vector elements (iterate inc from)))))))

(defn with-indexes
  "Prepares the clients' operations for a checker, which cannot try every order of hundreds of appends
  with an unknown outcome. Each append gets the index at which it was acknowledged or read. Appends
  without either are left out.

  This hides no anomaly: it only chooses one of the outcomes that a checker would be free to assume.
  It adds none if the history ends with a read of the whole list."
  [ops]
  (let [indexes (into {} placements ops)]
    (keep (fn [op]
            (if (and (append? op) (not (ok? op)))
              (some->> op :value :element indexes (assoc-in op [:value :index]))
              op))
          ops)))

(defn step
  "The model. Returns the vector `state` after an operation of `with-indexes`, or nil if the operation
  is impossible in that state."
  [state f {:keys [element index from elements]}]
  (if (= :append f)
    (when (= index (count state))
      (conj state element))
    (when (and (= (count state) (+ from (count elements)))
               (= elements (subvec state from)))
      state)))

(defn transaction
  "Turns an operation of `with-indexes` into a transaction for Elle. Each key also gets the first element
  of the next segment; otherwise nothing would order the two appends at a border."
  [{{:keys [element index from elements]} :value, :as op}]
  (let [key-of #(quot % segment-length)]
    (assoc op
           :f     :txn
           :value (cond (append? op) (mapv (fn [k] [:append k element])
                                           (distinct [(key-of (max 0 (dec index))) (key-of index)]))
                        (ok? op)     (mapv (fn [k segment] [:r k (vec segment)])
                                           (iterate inc (key-of from))
                                           (or (seq (partition-all (inc segment-length) segment-length elements))
                                               [[]]))
                        :else        []))))

(defn final-reads
  "Returns a map of nodes to the whole list, as they returned it at the end."
  [ops]
  (into {} (for [op ops :when (and (ok? op) (= :final-read (:f op)))]
             [(:node op) (:elements (:value op))])))

(defn check-final-reads
  "Checks that every node has returned the list at the end, with each element at the index where it was
  acknowledged or read, no element twice, and none that was refused or never sent."
  [nodes ops]
  (let [lists       (final-reads ops)
        ;; An append with an unknown outcome can take effect between two final reads.
        seen        (into #{} placements (remove (comp #{:final-read} :f) ops))
        possible    (set (for [op ops :when (and (append? op) (#{:ok :info} (:type op)))]
                           (:element (:value op))))
        in-any-list (fn [f] (distinct (mapcat f (vals lists))))
        problems    {:silent     (remove lists nodes)
                     :lost       (in-any-list #(for [[element index] seen :when (not= element (get % index))]
                                                 {:element element, :index index}))
                     :duplicated (in-any-list #(for [[element n] (frequencies %) :when (< 1 n)]
                                                 element))
                     :unexpected (in-any-list (partial remove possible))}]
    (assoc problems :valid? (every? empty? (vals problems)))))
