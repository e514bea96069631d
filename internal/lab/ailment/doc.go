// Package ailment has the one table of ways in which a member can be half dead, and checks two properties for each:
//
//  1. While a majority is healthy, its clients fare no worse than if the other member were dead.
//  2. A member that cannot do its part shows it within 30 s, and returns by itself after the cure.
//
// [Check] runs the [Table] against a [Cluster] in simulated time. Random runs draw from the same table.
package ailment
