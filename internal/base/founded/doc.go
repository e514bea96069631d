// Package founded asks the implementations of public interfaces for their founding id. These
// interfaces cannot require the method, because programs of earlier releases implement them.
package founded
