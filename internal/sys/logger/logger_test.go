package logger

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// textLogger returns a logger that writes lines without the time.
func textLogger(out *bytes.Buffer, o slog.HandlerOptions) *slog.Logger {
	o.ReplaceAttr = func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(out, &o))
}

func TestLevelsNamesAndPairsArriveAtSlog(t *testing.T) {
	var out bytes.Buffer
	log := Choose(nil, textLogger(&out, slog.HandlerOptions{Level: slog.LevelDebug - 4}).With("app", "shop"))
	log.Trace("a")
	log.Debug("b")
	log = log.Named("orders").Named("server-1").With("peer", 2)
	log.Info("c", "error", errors.New("broken"))
	log.Warn("d")
	log.Error("e")
	log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}).Print("f")
	want := `level=DEBUG-4 msg=a app=shop
level=DEBUG msg=b app=shop
level=INFO msg=c app=shop logger=orders.server-1 peer=2 error=broken
level=WARN msg=d app=shop logger=orders.server-1 peer=2
level=ERROR msg=e app=shop logger=orders.server-1 peer=2
level=DEBUG msg=f app=shop logger=orders.server-1 peer=2
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestTheLevelOfTheHandlerCounts(t *testing.T) {
	var out bytes.Buffer
	var level slog.LevelVar
	log := Choose(nil, textLogger(&out, slog.HandlerOptions{Level: &level}))
	log.Debug("before")
	level.Set(slog.LevelDebug)
	if !log.IsDebug() {
		t.Error("lines that are costly to build are left out")
	}
	log.Debug("after")
	if got := out.String(); strings.Contains(got, "before") || !strings.Contains(got, "after") {
		t.Errorf("got %s", got)
	}
}

func TestIsTraceFollowsTheHandler(t *testing.T) {
	var level slog.LevelVar
	log := Choose(nil, textLogger(new(bytes.Buffer), slog.HandlerOptions{Level: &level}))
	for to, want := range map[slog.Level]bool{slog.LevelDebug: false, -8: true} {
		if level.Set(to); log.IsTrace() != want {
			t.Errorf("at %s, IsTrace is %t", to, !want)
		}
	}
}

func TestTheSourceIsTheCodeThatLogs(t *testing.T) {
	var out bytes.Buffer
	Choose(nil, textLogger(&out, slog.HandlerOptions{AddSource: true})).Info("here")
	if !strings.Contains(out.String(), "logger_test.go:") {
		t.Errorf("got %s", &out)
	}
}

func TestAnHclogLoggerGoesFirstAndNoneLogsNothing(t *testing.T) {
	var first, second bytes.Buffer
	Choose(hclog.New(&hclog.LoggerOptions{Output: &first}), textLogger(&second, slog.HandlerOptions{})).Info("x")
	if first.Len() == 0 || second.Len() > 0 {
		t.Errorf("hclog got %q, slog %q", &first, &second)
	}
	Choose(nil, nil).Error("dropped")
}
