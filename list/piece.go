package list

// MaxRawPiece is the maximum length of a raw piece of an
// image, in bytes. It equals the compressor's window.
const MaxRawPiece = windowSize

// EncodePiece appends the encoded form of a piece of an image to dst. raw is 1 to
// MaxRawPiece bytes of a state machine's output. The format is that of a chunk.
func EncodePiece(dst, raw []byte) []byte { return Encoding{Whole: true}.Append(dst, raw) }

// DecodePiece appends the raw piece to dst and verifies it. Errors are ErrCorrupt.
func DecodePiece(dst, encoded []byte) ([]byte, error) {
	return decodeBlock(dst, encoded, 1, MaxRawPiece)
}
