package cli

import (
	"context"
	"io"

	"paxos/internal/sys/input"
	"paxos/internal/sys/platform"
)

// surroundings are what a command gets from its caller, besides its arguments and outputs.
// They are not global, so that one process can run many commands at once, each in its own network.
type surroundings struct {
	platform platform.Platform
	files    *input.Files
}

type surroundingsKey struct{}

// Surround returns the context for one command, which dials on p, and reads the file "-" from stdin.
func Surround(ctx context.Context, p platform.Platform, stdin io.Reader) context.Context {
	return context.WithValue(ctx, surroundingsKey{}, surroundings{platform: p, files: input.NewFiles(stdin)})
}

// PlatformOf returns the platform on which the command of ctx reaches servers. A node uses that of its folder instead.
func PlatformOf(ctx context.Context) platform.Platform { return surroundingsOf(ctx).platform }

// FilesOf returns what opens the files that the user has named to the command of ctx.
func FilesOf(ctx context.Context) *input.Files { return surroundingsOf(ctx).files }

func surroundingsOf(ctx context.Context) surroundings {
	if s, ok := ctx.Value(surroundingsKey{}).(surroundings); ok {
		return s
	}
	return surroundings{platform: platform.OS{}}
}
