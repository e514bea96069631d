(ns jepsen.paxos
  "The command line of the test."
  (:require [clojure.java.io :as io]
            [clojure.string :as str]
            [jepsen.cli :as cli]
            [jepsen.generator :as gen]
            [jepsen.nemesis.combined :as combined]
            [jepsen.paxos.api :as api]
            [jepsen.paxos.checker :as checker]
            [jepsen.paxos.db :as db]
            [jepsen.paxos.workload :as workload]
            [jepsen.tests :as tests]))

(def faults #{:partition :kill :pause})

(defn- nemesis-package
  "Returns the nemesis and its generators. Jepsen's function of this name would also set the nodes' clocks,
  even without clock faults."
  [db opts]
  (let [targets {:targets [:one :primaries :majority :all]}
        opts    {:db        db
                 :faults    (:nemesis opts)
                 :interval  (:nemesis-interval opts)
                 :partition {:targets [:one :primaries :majority :majorities-ring]}
                 :kill      targets
                 :pause     targets}]
    (combined/compose-packages [(combined/partition-package opts) (combined/db-package opts)])))

(defn paxos-test
  "Returns the test for the options of the command line."
  [opts]
  (let [db      (db/->Servers (api/new-token))
        package (nemesis-package db opts)]
    (merge tests/noop-test
           opts
           {:name      "paxos"
            :db        db
            :client    (workload/client)
            :nemesis   (:nemesis package)
            :checker   (checker/checker (:perf package))
            :generator (gen/phases (->> (workload/generator opts)
                                        ;; A moment without faults lets even a short run succeed.
                                        (gen/nemesis [(gen/sleep 1) (:generator package)])
                                        (gen/time-limit (:time-limit opts)))
                                   (gen/nemesis (:final-generator package))
                                   (workload/final-generator (:nodes opts)))})))

(defn- parse-faults [text]
  (case text
    "all"  faults
    "none" #{}
    (set (map keyword (str/split text #"\s*,\s*")))))

(def option-specs
  [[nil "--binary FILE" "The program paxos, built for the nodes."
    :default "../bin/paxos"]
   [nil "--concurrency NUMBER" "The number of clients; 3n means three for each node."
    :default "5"
    :validate [#(re-matches #"[1-9]\d*n?" %) "Must be a positive integer, optionally followed by n"]]
   [nil "--dir DIR" "Where the test creates, and deletes, its folder paxos-jepsen on each node."
    :default "/opt"
    :validate [#(str/starts-with? % "/") "Must be an absolute path"]]
   [nil "--nemesis FAULTS" "Some of partition,kill,pause; or all, or none."
    :default #{:partition}
    :default-desc "partition"
    :parse-fn parse-faults
    :validate [#(every? faults %) "Must be some of partition,kill,pause; or all, or none"]]
   [nil "--nemesis-interval SECONDS" "The mean time between the starts and ends of faults."
    :default 3
    :parse-fn parse-double
    :validate [pos? "Must be a positive number"]]
   [nil "--port PORT" "The port of the servers."
    :default 5000
    :parse-fn parse-long
    :validate [#(<= 1 % 65535) "Must be from 1 to 65535"]]
   [nil "--rate NUMBER" "The operations per second of all clients together, at most."
    :default 100
    :parse-fn parse-double
    :validate [pos? "Must be a positive number"]]])

(defn- tidy-nodes
  "Drops what a file of nodes can have besides names: a byte order mark, comments and empty lines."
  [lines]
  (->> lines
       (map #(str/trim (str/replace % #"^\uFEFF|#.*" "")))
       (remove str/blank?)
       distinct
       vec))

(defn- file-errors [options]
  (for [[option remedy] {:binary          "build it as docs/internals/jepsen.md shows, or name the program"
                         :nodes-file      "name a file with one host per line"
                         :ssh-private-key "name the key with which you log in to the nodes"}
        :let [file (option options)]
        :when (and file (not (.isFile (io/file file))))]
    (str "--" (name option) " " file ": no such file; " remedy)))

(defn- node-errors [nodes]
  (if (empty? nodes)
    ["no nodes: name them with --nodes-file or --nodes"]
    (for [node nodes :when (not (re-matches #"[A-Za-z0-9.-]+" node))]
      (str "node " (pr-str node) " is not a host name or IPv4 address; use --port and --username for the rest"))))

(defn- check-options
  "Completes the parsed command line, and adds its errors."
  [parsed]
  (let [parsed (update parsed :errors concat (file-errors (:options parsed)))
        ;; A missing file is an error already, and `analyze` must work without it.
        parsed (-> (cond-> parsed (seq (:errors parsed)) (update :options dissoc :nodes-file))
                   cli/parse-nodes
                   (update-in [:options :nodes] tidy-nodes)
                   cli/test-opt-fn)]
    (update parsed :errors concat (node-errors (:nodes (:options parsed))))))

(def usage
  (str "Tests list servers under faults; see docs/internals/jepsen.md. It erases the nodes' iptables rules.

Examples:
  lein run test --nodes-file ~/nodes --ssh-private-key ~/.ssh/key.pem --username admin
  lein run test --nodes n1,n2,n3 --nemesis all --time-limit 300 --test-count 10

" (cli/test-usage)))

(defn -main [& args]
  (cli/run! (merge (cli/single-test-cmd {:test-fn  paxos-test
                                         :opt-spec option-specs
                                         :opt-fn*  check-options
                                         :usage    usage})
                   (cli/serve-cmd))
            args))
