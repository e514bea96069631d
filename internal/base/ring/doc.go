// Package ring keeps something for each instance of a window that moves up.
package ring
