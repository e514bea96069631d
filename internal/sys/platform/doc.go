// Package platform is where a node meets its network and its volume.
//
// Each caller asks [Of] for the platform of a path. That is [OS], unless a test has mounted a
// simulated one on a folder above it (package testbed). Callers cannot tell the two apart, so a
// node takes the same steps on both. File names, folders and locks are always those of the file system.
package platform
