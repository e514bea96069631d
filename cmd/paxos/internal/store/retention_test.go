package store

import (
	"context"
	"testing"

	"paxos/server/listclient"
)

// policyHolder is a cluster that has only a policy.
type policyHolder struct {
	trimmable
	policy listclient.Retention
}

func (h *policyHolder) state(context.Context) (frontState, error) {
	return frontState{Retention: h.policy}, nil
}

func (h *policyHolder) SetRetention(_ context.Context, policy listclient.Retention) error {
	h.policy = policy
	return nil
}

func TestALimitThatWasLiftedDuringTheQuestionDoesNotReturn(t *testing.T) {
	lifted := &policyHolder{}
	err := replacePolicy(t.Context(), lifted, listclient.Retention{MaxEntries: 10}, listclient.Retention{MaxEntries: 10, MaxBytes: 1000})
	if err == nil || lifted.policy != (listclient.Retention{}) {
		t.Errorf("error %v, and the policy %+v", err, lifted.policy)
	}
}
