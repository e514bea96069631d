// Package datadir knows what is in a data folder, and whether its store may take part in a cluster.
//
// [KindOf] has the table of the files. [Judge] reads all marks, and gives one [Verdict] with its remedy. A start,
// inspect verify, a backup, an export and every repair ask it. Damage inside the identity, the database
// and the log is left to the packages that read these. [Reader] fits a remedy to a program or a role.
// Package rebuilds replaces a store.
package datadir
