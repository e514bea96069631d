// Package rebuilds keeps what a data folder knows about the replacements of its store:
//
//	rebuilds/TIME/          one for each rebuild
//	rebuilds/TIME/CLUSTER/  the old store, until the new one has the list of that cluster
//	rebuilds/moving/        the old store while it is moved
//	rebuilds/MARK-STORE/    the store with that id has failed while it ran
//
// All of this is in names, and none in the content of a file, so a disk that garbles data does not make it forget.
package rebuilds
