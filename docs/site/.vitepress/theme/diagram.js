// Draws a Mermaid diagram, as GitHub does. Only pages with a diagram load the library.
// biome-ignore-all lint/correctness/useHookAtTopLevel: the rule is for React, and Vue calls its hooks in `setup`

import { useData } from 'vitepress'
import { h, onMounted, ref, useId, watch } from 'vue'

export const Diagram = {
  /** `source` is percent-encoded. */
  props: ['source'],
  setup({ source }) {
    const { isDark } = useData()
    const id = useId()
    const svg = ref('')
    const draw = async (dark) => {
      const { default: mermaid } = await import('mermaid')
      mermaid.initialize({ startOnLoad: false, theme: dark ? 'dark' : 'default' })
      svg.value = (await mermaid.render(`${id}-${dark}`, decodeURIComponent(source))).svg
    }
    onMounted(() => watch(isDark, draw, { immediate: true }))
    return () => h('div', { class: 'diagram', innerHTML: svg.value })
  },
}
