// Package rebuilds replaces the store in a data folder, for an operator's repair and for an automatic
// rebuild alike: [CheckMovable], [CheckRoom] and [CheckWritable] come before the members change,
// and [Folder.Replace] after it. It keeps this history:
//
//	rebuilds/TIME/          one for each rebuild
//	rebuilds/TIME/CLUSTER/  the old store was of that cluster; it is here, if it may be deleted
//	before-TIME/            any other old store
//
// All of this is in names, and none in the content of a file, so a disk that garbles data does not make it forget.
package rebuilds
