package server

import (
	"testing"

	"paxos/internal/lab/testbed"
)

func TestAnyJSONValueComesBackOnOneLine(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", "{\"value\": {\n  \"z\": 1.10,\n  \"a\": [true]\n}}")
		f.post("/v1/list", `{"values": [null, [], 1e400]}`)
		f.equal(f.get("/v1/list?format=ndjson"), "{\"z\":1.10,\"a\":[true]}\nnull\n[]\n1e400")
		f.equal(f.get("/v1/list/1"), `{"index": 1, "value": null}`)
		f.equal(f.get("/v1/list?at=1,4,2"), `{"values": [null,null,[]], "length": 4, "applied": 3, "first": 0}`)
	})
}

func TestAFailedConditionHasTheLengthAndIsTheAnswerToARetry(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := soleServer(t, clusterOptions{})
		f.equal(f.post("/v1/list", `{"values": [1, 2], "if_length": 0}`), `{"indexes": [0,1], "instance": 2}`)
		client := f.openSession(`{"nonce": "6ba7b8109dad11d180b400c04fd430c8"}`)
		for _, more := range []string{"", " at the first attempt; seq 1 is used up, so a new request needs new numbers"} { // the second time, the list has the length
			status, _, answer := f.call("POST", "/v1/list", `{"client": `+client+`, "seq": 1, "value": 7, "if_length": 3}`)
			f.equal(answer, `{"error":{"code":"condition_failed","message":"condition failed: the length of the list was 2`+more+`","outcome":"not_done","length":2}}`)
			if status != 412 {
				t.Errorf("status %d", status)
			}
			f.post("/v1/list", `{"value": 3, "atomic": true}`)
		}
		f.post("/v1/list", `{"client": `+client+`, "seq": 2, "values": [4, 5], "atomic": true}`)
		f.equal(f.get("/v1/list?format=ndjson"), "1\n2\n3\n3\n4\n5")
	})
}
