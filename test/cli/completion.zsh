# Prints zsh's completions for each line of standard input. The argument is the directory that contains _picket.
# Completion requires a line editor, so zsh runs in a pseudo-terminal and prints its matches there.
zmodload zsh/zpty
cat >$1/probe <<'PROBE'
compadd() {
  if [[ " ${@[1,(i)(-|--)]} " == *' -'[OAD]' '* ]]; then builtin compadd "$@"; return; fi
  local -a found
  builtin compadd -O found "$@"
  (( $#found )) && print -rl -- '' @@${^found}@@
  builtin compadd "$@"
}
# zsh resets comppostfuncs after each completion.
finish() { comppostfuncs=(finish); print -r -- ''; print -r -- DO''NE }
comppostfuncs=(finish)
PROBE
read_to() {
  local piece
  output=
  while zpty -r shell piece; do output+=$piece; [[ $output != *$1* ]] || return 0; done
}
zpty shell zsh -f -i
zpty -w shell "PS1=; unsetopt prompt_cr prompt_sp; fpath=($1 \$fpath); autoload -Uz compinit; compinit -u -D; source $1/probe; echo REA''DY"
read_to READY
while IFS= read -r typed; do
  # Ctrl-U clears the previous line.
  zpty -w -n shell $'\x15'"$typed"$'\t'
  read_to DONE
  print -r -- ${(j: :)${(ou)${(f)"$(print -r -- "$output" | sed -n 's/.*@@\(.*\)@@.*/\1/p')"}}}
done
zpty -d shell
