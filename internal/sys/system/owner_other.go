//go:build !unix

package system

import "os"

// InheritOwner does nothing on systems without user IDs.
func InheritOwner(*os.File) {}
