package engine_test

import "user/setup"

var address = setup.Address
