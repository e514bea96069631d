package listclient_test

import "user/setup"

var cluster = setup.Cluster
