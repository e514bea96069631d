// Package membership plans changes of a cluster's members. It
// is pure: a plan depends only on the members in the list.
package membership
