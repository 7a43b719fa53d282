package outcome

// ReasonMax bounds texts that agents give and that the CIB keeps: a sentence or two.
const ReasonMax = 512
