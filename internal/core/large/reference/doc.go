// Package reference recognizes the entries that stand for large values. It is
// apart from package large, which reads lists, because the list itself needs it.
package reference
