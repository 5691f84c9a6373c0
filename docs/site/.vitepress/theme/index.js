import theme from 'vitepress/theme'
import { Diagram } from './diagram.js'
import './style.css'

export default {
  extends: theme,
  enhanceApp: ({ app }) => void app.component('Diagram', Diagram),
}
