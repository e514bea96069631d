(ns jepsen.paxos.db
  "Installs, runs and removes a list server on each node."
  (:require [clojure.string :as str]
            [jepsen.control :as c]
            [jepsen.control.util :as cu]
            [jepsen.db :as db]
            [jepsen.nemesis :as nemesis]
            [jepsen.net :as net]
            [jepsen.paxos.api :as api]
            [jepsen.util :as util]))

(def log-name "paxos.log")

(defn- path
  "Returns a path in the test's folder on a node. That folder is deleted, so it is never --dir itself."
  [test & names]
  (str/join "/" (list* (:dir test) "paxos-jepsen" names)))

(defn- signal!
  "Signals the process that runs the uploaded program, and no other of that name."
  [test & options]
  (c/su (when (cu/exists? (path test "paxos"))
          (c/exec :start-stop-daemon :--stop :--oknodo :--exec (path test "paxos") options))))

(defn- connects?
  "Can the current node connect to the server's port on a node?"
  [test node]
  (= "yes" (c/exec :timeout 1 :bash :-c (str "</dev/tcp/" node "/" (:port test) " && echo yes")
                   (c/lit "|| true"))))

(defn- verify-node!
  "Throws if the test would do harm on the current node."
  [test node]
  ;; The clients must never append to a list that the test has not founded.
  (when (connects? test node)
    (throw (ex-info (str (api/address test node) " is in use: stop that program, or choose another --port") {})))
  ;; Jepsen erases the rules but keeps the policies, so a firewall would lock everyone out.
  (when-let [policy (re-find #"-P (?:INPUT|OUTPUT) DROP" (c/su (c/exec :iptables :-S :-w)))]
    (throw (ex-info (str node " has the iptables policy " policy ": switch its firewall off, or use another host") {}))))

(defn- await-server!
  "Waits until the server of a node answers a read, which takes a majority."
  [test node]
  (let [address (api/address test node)]
    (util/await-fn #(let [result (api/read! address "2s" 0)]
                      (when-not (= :ok (:type result))
                        (throw (ex-info (str "no read succeeds at " address ": see the node's " log-name
                                             ", and open the port to the control node and all nodes")
                                        result))))
                   {:log-message (str "Waiting for " address), :timeout 30000})))

(defn- verify-partitions!
  "Throws unless a partition separates the nodes. Jepsen drops packets by the addresses that the control
  node knows. Behind NAT that drops nothing, and every run would be valid."
  [{:keys [nodes] :as test}]
  (try (net/drop-all! test (nemesis/complete-grudge (map vector nodes)))
       (c/on-nodes test (fn [test node]
                          (doseq [peer (remove #{node} nodes) :when (connects? test peer)]
                            (throw (ex-info (str node " reaches " peer " despite a partition: name the nodes by"
                                                 " the IPv4 addresses that they use among themselves")
                                            {})))))
       (finally (net/heal! (:net test) test))))

;; Jepsen logs the whole test, and would print the fields of a record. Those of a type, and so the token, stay out of the log.
(deftype Servers [admin-token]
  db/DB
  (setup! [this test node]
    (verify-node! test node)
    (c/su (c/exec :mkdir :-p (path test))
          (c/upload (:binary test) (path test "paxos"))
          (c/exec :chmod "+x" (path test "paxos"))
          (try (c/exec (path test "paxos") :version)
               (catch RuntimeException e
                 (throw (ex-info (str (:binary test) " does not run on " node ": build it with CGO_ENABLED=0,"
                                      " GOOS=linux and that node's GOARCH")
                                 {} e))))
          (cu/write-file! (str/join "\n" (map (partial api/address test) (:nodes test))) (path test "servers"))
          ;; The file has its mode before it has the token.
          (c/exec :install :-m "600" "/dev/null" (path test "admin-token"))
          (cu/write-file! admin-token (path test "admin-token")))
    (db/start! this test node)
    ;; Jepsen downloads the log without sudo, and takes a missing log for one without crashes.
    (c/su (c/exec :chmod "a+rX" (path test) (path test log-name)))
    (when-not (cu/exists? (path test log-name))
      (throw (ex-info (str "the login on " node " cannot read " (path test log-name) ": choose another --dir") {}))))

  (teardown! [this test node]
    (db/kill! this test node)
    (c/su (c/exec :rm :-rf (path test))))

  db/Primary
  ;; Runs once, after `setup!` has succeeded on all nodes.
  (setup-primary! [_ test _]
    ;; An interrupted run leaves its partition behind.
    (net/heal! (:net test) test)
    (run! (partial await-server! test) (:nodes test))
    (verify-partitions! test)
    (run! (partial await-server! test) (:nodes test)))

  (primaries [_ test]
    (->> (:nodes test)
         (util/real-pmap #(when (api/leads? (api/address test %)) %))
         (remove nil?)))

  db/Kill
  ;; --auto-rebuild would hide a store that a kill has made unusable.
  (start! [_ test node]
    (c/su (cu/start-daemon! {:chdir   (path test)
                             :logfile (path test log-name)
                             ;; Selects a bug in a program that internal/lab/sim/planted has built.
                             :env     (select-keys (System/getenv) ["PAXOS_PLANTED"])}
                            (path test "paxos") :server :--init-all :--admin-token-file "admin-token"
                            :--cluster "servers" :--node (api/address test node) :--data-dir "data")))

  (kill! [_ test _]
    (signal! test :--retry "KILL/30")
    ;; A thread in fsync can outlive its program, and keep the store locked at the next start.
    (c/su (when (cu/exists? (path test "data" "lock"))
            (c/exec :flock :--wait 30 (path test "data" "lock") "true")))
    :killed)

  db/Pause
  (pause! [_ test _]
    (signal! test :--signal :STOP)
    :paused)

  (resume! [_ test _]
    (signal! test :--signal :CONT)
    :resumed)

  db/LogFiles
  (log-files [_ test _]
    {(path test log-name) log-name}))
