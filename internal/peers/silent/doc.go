// Package silent describes, in one format, the voters whose silence prevents a majority.
package silent
