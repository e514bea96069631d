(ns jepsen.paxos.api
  "Requests to a list server, and their outcomes. Loads without Jepsen."
  (:require [clojure.data.json :as json])
  (:import (java.net URI)
           (java.net.http HttpClient HttpClient$Builder HttpClient$Version HttpRequest
                          HttpRequest$BodyPublishers HttpResponse HttpResponse$BodyHandlers)
           (java.security SecureRandom)
           (java.util HexFormat)
           (java.util.concurrent ExecutionException TimeUnit TimeoutException)))

(def client-timeout-ms
  "How long a client waits for the whole answer. Longer than a server waits for a majority, so that the
  history has the server's own outcome."
  3000)

;; This client never sends a POST twice, which would append twice.
(def ^HttpClient http
  (-> (HttpClient/newBuilder)
      (.version HttpClient$Version/HTTP_1_1)
      (.proxy HttpClient$Builder/NO_PROXY)
      .build))

(defn address
  "Returns the HOST:PORT of a node's server."
  [test node]
  (str node ":" (:port test)))

(defn new-token
  "Returns a random admin token. It keeps other hosts from joining the servers; appends and reads need none."
  []
  (let [secret (byte-array 32)]
    (.nextBytes (SecureRandom.) secret)
    (.formatHex (HexFormat/of) secret)))

(defn- parse
  "Parses a JSON text. Returns nil for anything else, such as half an answer."
  [text]
  (try (json/read-str text :key-fn keyword)
       (catch Exception _ nil)))

(defn- outcome
  "Maps an answer to a completion. The status says nothing about an error's outcome: 503 has both."
  [status {:keys [error] :as body}]
  (cond (and (= 200 status) (map? body)) {:type :ok, :value body}
        (= "not_done" (:outcome error))  {:type :fail, :error (:code error)}
        :else                            {:type :info, :error (:code error (str "HTTP " status))}))

(defn- request!
  "Sends a GET, or a POST if there is a body. Returns a completion: a :type, with the :value that `f`
  makes of a successful answer, or with an :error."
  [{:keys [address path body]} f]
  (let [request (cond-> (HttpRequest/newBuilder (URI. (str "http://" address path)))
                  body (.POST (HttpRequest$BodyPublishers/ofString (json/write-str body))))
        ;; A request's own timeout would not cover a server that is paused within the body.
        pending (.sendAsync http (.build request) (HttpResponse$BodyHandlers/ofString))]
    (try (let [^HttpResponse response (.get pending client-timeout-ms TimeUnit/MILLISECONDS)
               completion             (outcome (.statusCode response) (parse (.body response)))]
           (cond-> completion
             (= :ok (:type completion)) (update :value f)))
         (catch TimeoutException _
           (.cancel pending true)
           {:type :info, :error "no answer"})
         (catch ExecutionException e
           {:type :info, :error (str (.getCause e))}))))

(defn append!
  "Appends an element. `timeout`, such as \"1s\", is how long the server waits for a majority. The :value
  of a success is {:element element, :index its-index}."
  [address timeout element]
  (request! {:address address, :path (str "/v1/list?timeout=" timeout), :body {:value element}}
            (fn [answer] {:element element, :index (:index answer)})))

(defn read!
  "Reads from an index to the end. The :value of a success is {:from from, :elements [...]}."
  [address timeout from]
  (request! {:address address, :path (str "/v1/list?timeout=" timeout "&from=" from)}
            (fn [answer] {:from from, :elements (:values answer)})))

(defn leads?
  "Does the server consider itself the leader?"
  [address]
  (true? (:value (request! {:address address, :path "/v1/status"} :leads))))
