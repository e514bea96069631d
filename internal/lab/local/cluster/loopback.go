package cluster

import (
	"fmt"

	"paxos/internal/sys/config"
)

// LoopbackConfig reads a cluster's config file. It returns an error if the interface is not lo.
func LoopbackConfig(path string) (config.Config, error) {
	c, err := config.Load(nil, path)
	if err == nil && c.Interface != "lo" {
		err = fmt.Errorf("the cluster's interface is %q: want lo", c.Interface)
	}
	return c, err
}
