package torture

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/sys/system"
	"paxos/internal/sys/terminal"
	"paxos/server/listclient"
)

// consumer follows the list from before its founding on, as a program does that is deployed together with the servers.
type consumer struct {
	client   *listclient.Client
	watching sync.WaitGroup
	last     atomic.Pointer[consumed]
}

// consumed is the latest result of a watch.
type consumed struct {
	count  int
	cursor string
	err    error
}

func startConsumer(ctx context.Context, site Site, servers []string) (*consumer, error) {
	client, err := listclient.New(listclient.Config{Servers: servers, Dial: site.DialContext, GiveUp: time.Hour})
	if err != nil {
		return nil, err
	}
	c := &consumer{client: client}
	c.last.Store(new(consumed))
	c.watching.Go(func() {
		for e, err := range client.Watch(ctx, 0) {
			c.last.Store(&consumed{count: c.last.Load().count + 1, cursor: client.Cursor(e), err: err})
		}
	})
	return c, nil
}

func (c *consumer) stop() {
	_ = c.client.Close() // it has appended nothing
	c.watching.Wait()
}

// checkConsumer returns an error unless the consumer gets a new value of a whole cluster, with a cursor that fits no later founding.
func (l *lifecycle) checkConsumer(ctx context.Context, c *consumer) error {
	return retry(ctx, func(ctx context.Context) error {
		l.appendAt(ctx, l.deployed()[:1])
		system.Sleep(ctx, appendEvery)
		switch last := c.last.Load(); {
		case last.err != nil:
			return fmt.Errorf("the watch of a consumer has ended: %w", last.err)
		case last.count <= len(l.list):
			return errors.New("a consumer gets no new value")
		case !strings.HasPrefix(last.cursor, fmt.Sprint(last.count-1, "@")) || !strings.HasSuffix(last.cursor, l.era):
			return fmt.Errorf("%w: after %s of founding %s, a consumer would resume at %s", errLostValue, terminal.Count(last.count, "value", "values"), l.era, last.cursor)
		}
		return nil
	})
}
