(ns jepsen.paxos.list-test
  (:require [clojure.test :refer [are deftest is]]
            [jepsen.paxos.list :as list]))

(defn append
  ([type element] {:type type, :f :append, :value {:element element}})
  ([type element index] (assoc-in (append type element) [:value :index] index)))

(defn final-read [node elements]
  {:type :ok, :f :final-read, :node node, :value {:from 0, :elements elements}})

(deftest a-read-begins-a-whole-segment-before-the-end
  (is (= [0 0 50 50 100] (map list/read-start [0 99 100 149 150]))))

(deftest an-append-gets-the-index-at-which-it-was-seen
  (let [tail {:type :ok, :f :read, :value {:from 50, :elements [7 8 9]}}]
    (are [op prepared] (= (conj prepared tail) (list/with-indexes [op tail]))
      (append :invoke 8) [(append :invoke 8 51)]
      (append :info 8)   [(append :info 8 51)]
      (append :fail 8)   [(append :fail 8 51)]
      (append :info 6)   []
      (append :fail 6)   []
      ;; An acknowledgement is evidence, even if the reads contradict it.
      (append :ok 8 3)   [(append :ok 8 3)]
      (append :ok 6 3)   [(append :ok 6 3)]))
  (is (= [(append :invoke 6 3) (append :ok 6 3)] (list/with-indexes [(append :invoke 6) (append :ok 6 3)]))))

(deftest the-model-is-a-list
  (are [f value after] (= after (list/step [7 8] f value))
    :append {:element 9, :index 2}       [7 8 9]
    :append {:element 9, :index 1}       nil
    :append {:element 9, :index 3}       nil
    :read   {:from 0, :elements [7 8]}   [7 8]
    :read   {:from 1, :elements [8]}     [7 8]
    :read   {:from 0, :elements [7]}     nil
    :read   {:from 0, :elements [8 7]}   nil
    :read   {:from 0, :elements [7 8 9]} nil
    :read   {:from 3, :elements []}      nil))

(deftest each-segment-is-a-key
  (are [op value] (= value (:value (list/transaction op)))
    (append :ok 7 49)                                               [[:append 0 7]]
    (append :info 7 50)                                             [[:append 0 7] [:append 1 7]]
    {:type :invoke, :f :read}                                       []
    {:type :ok, :f :read, :value {:from 50, :elements []}}          [[:r 1 []]]
    {:type :ok, :f :read, :value {:from 50, :elements (range 51)}}  [[:r 1 (range 51)] [:r 2 [50]]]))

(deftest the-final-reads-have-what-was-acknowledged
  (let [ops   [(append :ok 7 0) (append :info 8) (append :fail 9) (final-read "a" [7])]
        check #(list/check-final-reads ["a" "b"] (conj ops %))]
    (is (:valid? (check (final-read "b" [7]))))
    (is (:valid? (check (final-read "b" [7 8]))))
    (are [op problem found] (= [false found] ((juxt :valid? problem) (check op)))
      {:type :info, :f :final-read, :node "b"} :silent     ["b"]
      (final-read "b" [])                      :lost       [{:element 7, :index 0}]
      (final-read "b" [8 7])                   :lost       [{:element 7, :index 0}]
      (assoc (final-read "b" [7 8]) :f :read)  :lost       [{:element 8, :index 1}]
      (final-read "b" [7 8 8])                 :duplicated [8]
      (final-read "b" [7 9 10])                :unexpected [9 10])))

(deftest a-run-without-a-success-is-invalid
  (is (false? (:valid? (list/check-final-reads ["a"] [(append :info 7)])))))
