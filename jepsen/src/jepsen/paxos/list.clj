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

(defn- placements
  "Returns the pairs [element index] that a successful operation reports."
  [{{:keys [element index from elements]} :value, :as op}]
  (if (append? op)
    [[element index]]
    (map vector elements (iterate inc from))))

(defn with-indexes
  "Prepares the clients' operations for a checker, which cannot try every order of hundreds of appends
  with an unknown outcome. Each append gets the index at which it was acknowledged or read. Appends
  without either are left out.

  This hides no anomaly: it only chooses one of the outcomes that a checker would be free to assume.
  It adds none if the history ends with a read of the whole list."
  [ops]
  (let [indexes (into {} (comp (filter ok?) (mapcat placements)) ops)]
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
  "Turns an operation of `with-indexes` into a transaction for Elle."
  [{{:keys [element index from elements]} :value, :as op}]
  (assoc op
         :f     :txn
         :value (cond (append? op) [[:append (quot index segment-length) element]]
                      ;; A read also shows that the segment after its last one is empty.
                      (ok? op)     (mapv (fn [k segment] [:r k (vec segment)])
                                         (iterate inc (quot from segment-length))
                                         (concat (partition-all segment-length elements) [[]]))
                      :else        [])))

(defn final-reads
  "Returns a map of nodes to the whole list, as they returned it at the end."
  [ops]
  (into {} (for [op ops :when (and (ok? op) (= :final-read (:f op)))]
             [(:node op) (:elements (:value op))])))

(defn check-final-reads
  "Checks that every node has returned the list at the end, with each acknowledged element at its index,
  no element twice, and none that was refused or never sent."
  [nodes ops]
  (let [lists        (final-reads ops)
        appends      (group-by :type (filter append? ops))
        acknowledged (map :value (:ok appends))
        possible     (set (map (comp :element :value) (concat (:ok appends) (:info appends))))
        in-any-list  (fn [f] (distinct (mapcat f (vals lists))))
        problems     {:silent     (remove lists nodes)
                      :lost       (in-any-list (fn [xs] (remove #(= (:element %) (get xs (:index %))) acknowledged)))
                      :duplicated (in-any-list (fn [xs] (for [[x n] (frequencies xs) :when (< 1 n)] x)))
                      :unexpected (in-any-list (partial remove possible))}]
    (assoc problems :valid? (every? empty? (vals problems)))))
