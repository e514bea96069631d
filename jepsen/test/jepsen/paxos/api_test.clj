(ns jepsen.paxos.api-test
  "Maps the answers of real servers to outcomes. The variable PAXOS names the program."
  (:require [clojure.java.io :as io]
            [clojure.java.shell :refer [sh]]
            [clojure.string :as str]
            [clojure.test :refer [are deftest is testing use-fixtures]]
            [jepsen.paxos.api :as api])
  (:import (com.sun.net.httpserver HttpHandler HttpServer)
           (java.net InetAddress InetSocketAddress ServerSocket)))

(def program (or (System/getenv "PAXOS") "../bin/paxos"))

(defn free-addresses [n]
  (let [sockets (vec (repeatedly n #(ServerSocket. 0 1 (InetAddress/getByName "127.0.0.1"))))]
    (run! #(.close %) sockets)
    (mapv #(str "127.0.0.1:" (.getLocalPort %)) sockets)))

(defn start-server [cluster-file token-file address]
  (-> (ProcessBuilder. [program "server" "--cluster" cluster-file "--node" address "--init-all"
                        "--admin-token-file" token-file "--log-level" "error"])
      .inheritIO
      .start))

(defn signal! [process signal]
  (assert (zero? (:exit (sh "bash" "-c" (str "kill -" signal " " (.pid process)))))))

(defn kill! [process]
  (.waitFor (.destroyForcibly process)))

(defn wait-until
  "Calls `f` until it returns a true value, for a minute at most. Returns that value."
  [what f]
  (let [deadline (+ (System/nanoTime) 60e9)]
    (loop []
      (assert (< (System/nanoTime) deadline) (str "no " what))
      (or (f) (do (Thread/sleep 50) (recur))))))

(defn wait-for-majority [address]
  (wait-until "majority" #(= :ok (:type (api/read! address "1s" 0)))))

(defmacro impatiently
  "Evaluates a request that gets no answer."
  [request]
  `(with-redefs [api/client-timeout-ms 1000] ~request))

;; Even on a busy machine, each answer that comes must be in time.
(use-fixtures :once #(with-redefs [api/client-timeout-ms 60000] (%)))

(defn check-outcomes
  "Takes a map of the addresses of two servers to their processes."
  [servers]
  (run! wait-for-majority (keys servers))
  (let [leader   (wait-until "leader" #(first (filter api/leads? (keys servers))))
        follower (first (remove #{leader} (keys servers)))]
    (testing "with a majority"
      (is (= {:type :ok, :value {:element 7, :index 0}} (api/append! leader "30s" 7)))
      (is (= {:type :ok, :value {:element 8, :index 1}} (api/append! follower "30s" 8)))
      (is (= {:type :ok, :value {:from 1, :elements [8]}} (api/read! leader "30s" 1)))
      ;; If this were an error, a very stale read would not enter the history.
      (is (= {:type :ok, :value {:from 50, :elements []}} (api/read! leader "30s" 50))))
    (testing "without a majority, 503 is unknown, until the server has been cut off for 5 s"
      (signal! (servers follower) "STOP")
      (let [append-9 #(api/append! leader "100ms" 9)
            unless   (fn [type completion] (when (not= type (:type completion)) completion))]
        ;; The follower's threads do not all stop at once.
        (is (= {:type :info, :error "timeout"} (wait-until "error" #(unless :ok (append-9)))))
        (is (= {:type :info, :error "no answer"} (impatiently (api/append! follower "100ms" 10))))
        (wait-until "refusal" #(unless :info (append-9))))
      (is (= {:type :fail, :error "unavailable"} (api/append! leader "100ms" 11)))
      (is (= {:type :fail, :error "unavailable"} (api/read! leader "100ms" 0))))
    (testing "a failed append stays undone"
      (signal! (servers follower) "CONT")
      (wait-for-majority leader)
      (api/append! leader "30s" 12)
      (is (= [7 8 12] (->> (api/read! leader "30s" 0) :value :elements (remove #{9 10})))))
    (testing "at a dead server"
      (kill! (servers leader))
      (is (= :info (:type (api/append! leader "1s" 13))))
      (is (false? (api/leads? leader))))))

(deftest answers-of-real-servers
  (let [dir       (str/trim (:out (sh "mktemp" "-d")))
        addresses (free-addresses 2)
        file      (doto (str dir "/servers") (spit (str/join "\n" addresses)))
        token     (doto (str dir "/admin-token") (spit (api/new-token)))
        servers   (zipmap addresses (map (partial start-server file token) addresses))]
    (try (check-outcomes servers)
         (finally (run! kill! (vals servers))
                  (run! io/delete-file (reverse (file-seq (io/file dir))))))))

(defn append-at-mock
  "Appends on a used connection to a server that calls `answer` with the exchange. Returns the type of
  the completion, and how often the append has arrived."
  [answer]
  (let [arrivals (atom 0)
        server   (doto (HttpServer/create (InetSocketAddress. "127.0.0.1" 0) 0)
                   (.createContext "/" (reify HttpHandler
                                         (handle [_ exchange]
                                           (if (empty? (slurp (.getRequestBody exchange)))
                                             (.sendResponseHeaders exchange 204 -1)
                                             (do (swap! arrivals inc) (answer exchange))))))
                   .start)
        address  (str "127.0.0.1:" (.getPort (.getAddress server)))]
    (try (api/read! address "1s" 0)
         [(:type (api/append! address "1s" 7)) @arrivals]
         (finally (.stop server 0)))))

(defn answer-with [status text]
  (fn [exchange]
    (.sendResponseHeaders exchange status 0)
    (spit (.getResponseBody exchange) text)))

(deftest a-broken-answer-is-unknown-and-not-retried
  (are [answer] (= [:info 1] (append-at-mock answer))
    #(.close %)
    (answer-with 200 "{\"index\": 1")
    (answer-with 503 "{\"error\": {\"code\": \"damaged\", \"outcome\": \"done\"}}")
    (answer-with 400 "<html>a proxy's page</html>")))

(deftest an-answer-that-stalls-is-unknown
  (let [stall #(doto % (.sendResponseHeaders 200 0) (-> .getResponseBody .flush))]
    (is (= :info (first (impatiently (append-at-mock stall)))))))
