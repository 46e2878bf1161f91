// Package service runs the mirrors on one broker. It follows the metadata, gives the partitions
// that the broker leads to a copier for each mirror, and answers the questions of the tools.
//
// The running broker with the lowest id is responsible for the rounds of package follow.
package service
