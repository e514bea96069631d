// Package needs skips tests whose requirements this machine does not meet, and reports what is
// missing. If the program itself fails for the same reason, the test passes that error to [Met].
package needs
