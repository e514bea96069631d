//go:build !unix

package enginetest

// readOnly returns data, which this system does not protect.
func readOnly(data []byte) ([]byte, error) { return data, nil }
