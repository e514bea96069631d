(ns jepsen.paxos.api-test
  "Maps the answers of real servers to outcomes. The variable PAXOS names the program."
  (:require [clojure.java.io :as io]
            [clojure.java.shell :refer [sh]]
            [clojure.string :as str]
            [clojure.test :refer [are deftest is testing]]
            [jepsen.paxos.api :as api])
  (:import (com.sun.net.httpserver HttpHandler HttpServer)
           (java.net InetAddress InetSocketAddress ServerSocket)))

(def program (or (System/getenv "PAXOS") "../bin/paxos"))

(defn free-addresses [n]
  (let [sockets (vec (repeatedly n #(ServerSocket. 0 1 (InetAddress/getByName "127.0.0.1"))))]
    (run! #(.close %) sockets)
    (mapv #(str "127.0.0.1:" (.getLocalPort %)) sockets)))

(defn start-server [cluster-file address]
  (-> (ProcessBuilder. [program "server" "--cluster" cluster-file "--node" address "--init-all" "--log-level" "error"])
      .inheritIO
      .start))

(defn signal! [process signal]
  (assert (zero? (:exit (sh "bash" "-c" (str "kill -" signal " " (.pid process)))))))

(defn kill! [process]
  (.waitFor (.destroyForcibly process)))

(defn eventually
  "Calls `f` until its completion has the type, for a minute at most. Returns the last completion."
  [type f]
  (let [deadline (+ (System/nanoTime) 60e9)]
    (loop []
      (let [completion (f)]
        (if (or (= type (:type completion)) (< deadline (System/nanoTime)))
          completion
          (do (Thread/sleep 50) (recur)))))))

(defmacro patiently
  "Evaluates requests that must succeed even on a busy machine."
  [& body]
  `(with-redefs [api/server-timeout "30s", api/client-timeout-ms 60000] ~@body))

(defn check-outcomes
  "Takes a map of the addresses of two servers to their processes."
  [servers]
  (doseq [address (keys servers)]
    (is (= {:type :ok, :value {:from 0, :elements []}} (eventually :ok #(api/read! address 0)))))
  (let [{[leader] true, [follower] false} (patiently (group-by api/leads? (keys servers)))]
    (testing "with a majority"
      (patiently
       (is (= {:type :ok, :value {:element 7, :index 0}} (api/append! leader 7)))
       (is (= {:type :ok, :value {:element 8, :index 1}} (api/append! follower 8)))
       (is (= {:type :ok, :value {:from 1, :elements [8]}} (api/read! leader 1)))
       ;; If this were an error, a very stale read would not enter the history.
       (is (= {:type :ok, :value {:from 50, :elements []}} (api/read! leader 50)))))
    (testing "without a majority, 503 has both outcomes"
      (signal! (servers follower) "STOP")
      (is (= {:type :info, :error "timeout"} (eventually :info #(api/append! leader 9))))
      (is (= {:type :info, :error "no answer"} (api/append! follower 10)))
      (is (= {:type :fail, :error "unavailable"} (eventually :fail #(api/append! leader 11))))
      (is (= {:type :fail, :error "unavailable"} (api/append! leader 12)))
      (is (= {:type :fail, :error "unavailable"} (api/read! leader 0))))
    (testing "a failed append stays undone"
      (signal! (servers follower) "CONT")
      (let [elements (-> (eventually :ok #(api/read! leader 0)) :value :elements)]
        (is (= [7 8] (take 2 elements)))
        (is (not-any? #{12} elements))))
    (testing "at a dead server"
      (kill! (servers leader))
      (is (= :info (:type (api/append! leader 13))))
      (is (false? (api/leads? leader))))))

(deftest answers-of-real-servers
  (let [dir       (str/trim (:out (sh "mktemp" "-d")))
        addresses (free-addresses 2)
        file      (doto (str dir "/servers") (spit (str/join "\n" addresses)))
        servers   (zipmap addresses (map (partial start-server file) addresses))]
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
    (try (api/read! address 0)
         [(:type (api/append! address 7)) @arrivals]
         (finally (.stop server 0)))))

(defn answer-with [status text]
  (fn [exchange]
    (.sendResponseHeaders exchange status 0)
    (spit (.getResponseBody exchange) text)))

(deftest a-broken-answer-is-unknown-and-not-retried
  (are [answer] (= [:info 1] (append-at-mock answer))
    #(.close %)
    #(doto % (.sendResponseHeaders 200 0) (-> .getResponseBody .flush))
    (answer-with 200 "{\"index\": 1")
    (answer-with 503 "{\"error\": {\"code\": \"damaged\", \"outcome\": \"done\"}}")
    (answer-with 400 "<html>a proxy's page</html>")))
