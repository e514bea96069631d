// Package lostvotes is the recovery of an acceptor whose log was damaged, and which may have lost
// votes. It votes, but sends no promise until it knows that no lost vote can matter any more (rule 14):
//
//  1. Its store has promised a ballot above all that it may have forgotten. Its Nack ends the
//     current leadership, and the other acceptors elect a leader above that ballot without it.
//  2. That leader's phase 1 has found every value that a lost vote helped to choose, and has made
//     it impossible that one is chosen later. After its first heartbeat, a linearizable read
//     therefore returns an instance up to which all such values are decided (rule 12).
//  3. A checkpoint from that instance on replaces the lost votes, like any others (rule 7).
//
// If the log only could not be read, it may turn out to be whole. The acceptor then has all its votes,
// and takes part in step 1, which ends the wait of a majority. The other steps stay the same.
package lostvotes
