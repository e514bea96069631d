(defproject jepsen.paxos "0.1.0"
  :description "A Jepsen test for the list servers; see docs/internals/jepsen.md"
  :dependencies [[org.clojure/clojure "1.12.5"]
                 [org.clojure/data.json "2.5.1"]
                 [jepsen "0.3.13"]]
  :main jepsen.paxos
  ;; Leiningen's default options switch off the optimizing compiler, which the checkers need.
  :jvm-opts ^:replace ["-Djava.awt.headless=true" "-XX:MaxRAMPercentage=50"])
