package frontend

import (
	"context"
	"errors"
	"testing"
)

func TestAFailedConditionThatEndsAContextIsNotTheOutcomeOfOtherCalls(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(&ConditionError{})
	c := NewCall(texts("a"))
	c.Begin()
	err := c.Wait(ctx, nil)
	if _, failed := errors.AsType[*ConditionError](err); failed || !errors.Is(err, ErrUnknown) {
		t.Errorf("%v, want only an unknown outcome", err)
	}
}
